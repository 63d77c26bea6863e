services:
  db:
    image: postgres:${DECLARED_VERSION:-99}
    environment:
      POSTGRES_USER: owner
      POSTGRES_DB: shop
      MYSQL_DATABASE: shop
    volumes:
      - ./init:/docker-entrypoint-initdb.d:ro
