# The interface between the control plane and the packet pipeline.
