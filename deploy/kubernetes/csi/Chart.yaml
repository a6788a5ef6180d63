apiVersion: v2
name: graven-csi
description: The CSI driver csi.graven.io, which gives pods the volumes of a Graven cluster
type: application
version: 0.11.0
