"""What all Python suites share: nodes, switches, phones and servers. See tests/README.md."""
