# SPDX-License-Identifier: Apache-2.0
# A Flask application for gunicorn. With UPSTREAM it passes each request on; without, it waits as for a database.
import os
import time
from urllib.request import urlopen

from flask import Flask

app = Flask(__name__)


@app.get("/work/<int:ms>")
def work(ms):
    if "UPSTREAM" in os.environ:
        with urlopen(f"{os.environ['UPSTREAM']}/work/{ms}", timeout=10) as response:
            return response.read()
    time.sleep(ms / 1000)
    return "done"
