# The API and its database.
services:
  api:
    image: ${NODE_IMAGE:-node:26-slim}
    command: node /app/api.mjs
    environment:
      REDIS_URL: redis://db:6379
    ports: ['8080:8080']
    volumes: ['.:/app:ro']
    depends_on: [db]
  db:
    image: ${REDIS_IMAGE:-redis:7}
    command: redis-server --dir /data --protected-mode no
    expose: [6379]
    volumes: ['orders:/data']
volumes:
  orders:
