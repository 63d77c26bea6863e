// Sells a ticket for each POST request.
import { createServer } from 'node:http';
import pg from 'pg';

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });
pool.on('error', (error) => console.log(`lost an idle connection: ${error.message}`));

async function sellTicket() {
  const { rows } = await pool.query('SELECT free_seats FROM concert WHERE id = 1');
  if (rows[0].free_seats < 1) return 409;
  await pool.query('UPDATE concert SET free_seats = free_seats - 1 WHERE id = 1');
  return 201;
}

createServer(async (request, response) => {
  const status = await sellTicket().catch(() => 500);
  response.writeHead(status).end();
}).listen(process.env.PORT);
