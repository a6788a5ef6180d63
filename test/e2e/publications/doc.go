// Package publications tests volumes that agents serve over the network, alone or shared.
package publications
