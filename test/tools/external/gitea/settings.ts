/** Gitea's configuration, which it reads only from a file. */
export const settings = {
  env: ({ config, data }) => ({ GITEA_CUSTOM: config, GITEA_WORK_DIR: data, HOME: data }),
  // Each start compares all its tables with their models, which takes a minute on a busy machine.
  readyTimeoutMs: 180_000,
  files: ({ db, host, port }) => ({
    'conf/app.ini': `
[server]
HTTP_ADDR = ${host}
HTTP_PORT = ${port}
DISABLE_SSH = true
[database]
DB_TYPE = postgres
HOST = ${db.host}:${db.port}
NAME = postgres
USER = postgres
[security]
INSTALL_LOCK = true
; Each request has the password, so its hash must be cheap.
PASSWORD_HASH_ALGO = pbkdf2$1$32
[cron.update_checker]
ENABLED = false
[log]
LEVEL = Warn
`,
  }),
};
