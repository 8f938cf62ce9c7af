"""A small internet in network namespaces, none of which has a link to the real one."""
