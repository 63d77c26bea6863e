# Books seats for events.
import os

import psycopg
from flask import Flask, abort, request

app = Flask(__name__)


def connect():
    """The `with` block of a connection is one transaction."""
    return psycopg.connect(os.environ["DATABASE_URL"])


@app.post("/events")
def create_event():
    with connect() as db:
        row = db.execute("INSERT INTO event (seats) VALUES (%s) RETURNING id", [request.json["seats"]]).fetchone()
    return {"id": row[0]}, 201


@app.post("/events/<int:event_id>/bookings")
def book(event_id):
    with connect() as db:
        event = db.execute("SELECT seats FROM event WHERE id = %s", [event_id]).fetchone()
        if event is None:
            abort(404)
        (taken,) = db.execute("SELECT count(*) FROM booking WHERE event_id = %s", [event_id]).fetchone()
        if taken >= event[0]:
            abort(409, "sold out")
        db.execute("INSERT INTO booking (event_id, guest) VALUES (%s, %s)", [event_id, request.json["guest"]])
    return {"booked": True}, 201
