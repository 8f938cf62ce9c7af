# A cluster of three nodes. Run these in the root of the repository:
#   docker compose --file deploy/docker/compose.yml up --build
#   docker compose --file deploy/docker/compose.yml exec alpha fipple members
#
# To run a FreeSWITCH too, set FREESWITCH_IMAGE and FIPPLE_SWITCH_PASSWORD in your shell, and add
# `--profile switch`. To attach one that runs elsewhere, set FIPPLE_SWITCH=fs1=HOST:PORT instead of
# the image. The nodes serve the console and REST on ports 8001, 8002 and 8003 of this machine. Each
# node's admin key is in the file admin.key in its volume. For HTTPS with ACME, set
# FIPPLE_PUBLISH_HTTPS=443, which opens alpha's port to the network.
name: fipple

# Only `found` builds it: services that build the same tag at once can fail.
x-image: &image
  image: fipple
  pull_policy: never

x-node: &node
  <<: *image
  stop_grace_period: 30s
  restart: unless-stopped
  environment: &environment
    FIPPLE_SWITCH: ${FIPPLE_SWITCH:-${FREESWITCH_IMAGE:+fs1=172.30.74.1:8021}}
    FIPPLE_SWITCH_PASSWORD:

x-switch: &switch
  image: ${FREESWITCH_IMAGE:-set-the-variable-freeswitch-image.invalid/freeswitch}
  profiles: [switch]
  volumes:
    - &conf switch-conf:${FREESWITCH_CONF:-/etc/freeswitch}
    - &scripts switch-scripts:${FREESWITCH_SCRIPTS:-/usr/share/freeswitch/scripts}
    - switch-data:${FREESWITCH_DATA:-/var/lib/freeswitch}

services:
  # Creates the cluster and its first node when you start this for the first time.
  found:
    <<: *image
    build: { context: ../.., dockerfile: deploy/docker/Dockerfile }
    command: [init, --if-new, --name, alpha]
    volumes: [alpha:/var/lib/fipple]

  # Creates the token with which the other two nodes join.
  invite:
    <<: *image
    command: [token, create, --uses, "2", --out, /join/token]
    volumes: [alpha:/var/lib/fipple, join:/join]
    depends_on:
      found: { condition: service_completed_successfully }

  alpha:
    <<: *node
    environment:
      <<: *environment
      FIPPLE_ADVERTISE: alpha:7400
      FIPPLE_STREAMS: 172.30.74.101:7402
    networks: { default: { ipv4_address: 172.30.74.101 } }
    volumes: [alpha:/var/lib/fipple]
    ports: ["127.0.0.1:8001:8000", "${FIPPLE_PUBLISH_HTTPS:-127.0.0.1:8443}:443"]
    depends_on:
      invite: { condition: service_completed_successfully }

  beta:
    <<: *node
    environment: &joins
      <<: *environment
      FIPPLE_NAME: beta
      FIPPLE_ADVERTISE: beta:7400
      FIPPLE_SEEDS: alpha:7400
      FIPPLE_TOKEN_FILE: /join/token
      FIPPLE_STREAMS: 172.30.74.102:7402
    networks: { default: { ipv4_address: 172.30.74.102 } }
    volumes: [beta:/var/lib/fipple, "join:/join:ro"]
    ports: ["127.0.0.1:8002:8000"]
    depends_on:
      alpha: { condition: service_healthy }

  gamma:
    <<: *node
    environment:
      <<: *joins
      FIPPLE_NAME: gamma
      FIPPLE_ADVERTISE: gamma:7400
      FIPPLE_STREAMS: 172.30.74.103:7402
    networks: { default: { ipv4_address: 172.30.74.103 } }
    volumes: [gamma:/var/lib/fipple, "join:/join:ro"]
    ports: ["127.0.0.1:8003:8000"]
    depends_on:
      alpha: { condition: service_healthy }

  # Gives the switch its configuration, and the Event Socket its address and password.
  prepare:
    <<: *switch
    user: "0"
    entrypoint: [sh, /prepare-switch]
    environment:
      CONF: ${FREESWITCH_CONF:-/etc/freeswitch}
      GATEWAY: 172.30.74.1
      PASSWORD: ${FIPPLE_SWITCH_PASSWORD:-}
    volumes: [*conf, *scripts, "./prepare-switch:/prepare-switch:ro"]

  install:
    <<: *image
    profiles: [switch]
    user: "0"
    command: >
      switch install --conf /conf --scripts /scripts
      --node http://127.0.0.1:8001 --node http://127.0.0.1:8002 --node http://127.0.0.1:8003
    environment: *environment
    volumes: [switch-conf:/conf, switch-scripts:/scripts]
    depends_on:
      found: { condition: service_completed_successfully }
      prepare: { condition: service_completed_successfully }

  # SIP and audio need the addresses of this machine.
  switch:
    <<: *switch
    network_mode: host
    restart: unless-stopped
    depends_on:
      install: { condition: service_completed_successfully }

# The nodes reach the switch at the gateway of their network.
networks:
  default:
    ipam:
      config: [{ subnet: 172.30.74.0/24, gateway: 172.30.74.1 }]

volumes:
  switch-conf:
  switch-scripts:
  switch-data:
  alpha:
  beta:
  gamma:
  join:
