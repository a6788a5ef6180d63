# What the tests of the CSI driver take from conda-forge.
dependencies:
  - kubernetes-server=1.34
  - kubernetes-node=1.34
  - kubernetes-client=1.34
  - kubernetes-helm=4
  - cni-plugins=1
