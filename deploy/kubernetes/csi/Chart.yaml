apiVersion: v2
name: graven-csi
description: The CSI driver csi.graven.io, and on request the Graven cluster whose volumes it gives to pods
type: application
version: 0.13.0
