# Lets Prometheus scrape a fipple cluster. Enter the addresses of your nodes at the end.
#
# REST listens on 127.0.0.1 by default. Start the nodes with --api ADDRESS:8000, and let only
# Prometheus and your own programs reach that port. GET /metrics needs no key, unless metrics_key is
# set. It has figures about nodes, switches, trunks and phones, but nothing about single calls.
#
# You can leave out branches behind NAT: full members report their notices, trunks and phones.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - fipple.rules.yml

scrape_configs:
  - job_name: fipple
    # If the nodes serve REST over TLS (--api-tls-certificate):
    # scheme: https
    static_configs:
      - targets:
          - 192.0.2.1:8000
          - 192.0.2.2:8000
          - 192.0.2.3:8000
