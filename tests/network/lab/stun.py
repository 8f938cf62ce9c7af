"""stun.py ADDRESS: answers the binding requests of RFC 3489 (FreeSWITCH) and RFC 5389."""

import socket
import struct
import sys

COOKIE = 0x2112A442
BINDING_SUCCESS, MAPPED_ADDRESS, XOR_MAPPED_ADDRESS, IPV4 = 0x101, 0x1, 0x20, 1

server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((sys.argv[1], 3478))
while True:
    request, (ip, port) = server.recvfrom(1500)
    address = int.from_bytes(socket.inet_aton(ip))
    body = struct.pack("!4HI", MAPPED_ADDRESS, 8, IPV4, port, address)
    if int.from_bytes(request[4:8]) == COOKIE:
        masked = port ^ (COOKIE >> 16), address ^ COOKIE
        body += struct.pack("!4HI", XOR_MAPPED_ADDRESS, 8, IPV4, *masked)
    server.sendto(struct.pack("!2H", BINDING_SUCCESS, len(body)) + request[4:20] + body, (ip, port))
