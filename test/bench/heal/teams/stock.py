# SPDX-License-Identifier: Apache-2.0
# The service `stock` for gunicorn. It sends no telemetry.
import os
import socket
import threading


def export_size():
    with socket.create_connection((os.environ["REDIS"], 6379), 2) as redis:
        redis.sendall(b"INCRBY export-mib 0\r\n")
        return int(redis.recv(64)[1:]) * 2**20


def application(request, respond):
    respond("200 OK", [("Content-Length", "12")])
    export = b"x" * export_size() if "REDIS" in os.environ else b""
    yield b'{"price": 1}' + export[:0]
    if request["REQUEST_METHOD"] == "PUT":
        threading.Event().wait()
