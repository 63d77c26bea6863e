# An image that has only the server.
FROM scratch
COPY counters /counters
