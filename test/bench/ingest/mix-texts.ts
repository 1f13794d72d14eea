// SPDX-License-Identifier: Apache-2.0
/**
 * The texts of the mix. Their sizes are those of 210,000 recorded spans of the OpenTelemetry Demo and of Express, Django,
 * FastAPI and Celery, in bytes:
 *
 * | Text          | Of spans | Median   | Longest | Distinct        |
 * | ------------- | -------- | -------- | ------- | --------------- |
 * | SQL           | 7 %      | 130, 171 | 171     | under 10        |
 * | Redis command | 8 %      | 47       | 251     | up to every 2nd |
 * | URL or path   | 30 %     | 11 to 32 | 51      | 4,000           |
 * | user agent    | 19 %     | 4, 16    | 22      | 5               |
 * | exception     | 2 %      | 56, 70   | 411     | 40              |
 * | stack trace   | 2 %      | 92, 424  | 1,393   | 30              |
 *
 * Those programs had no browsers, wide tables or deep stacks, and wrote only ASCII. So some texts here are longer.
 */
import { DIGITS } from './renewal.ts';
import { type Draw, idOf, pick } from './trace-bodies.ts';

export const below = ({ random }: Draw, limit: number): number => Math.floor(random() * limit);

const TABLES = ['product', 'orders', 'stock', 'payment', 'customer', 'address'];
const WORDS = ['telescope', 'tripod', 'lens', 'filter', 'Fernglas für Kinder', '望遠鏡', 'бинокль'];

export const word = (draw: Draw): string => pick(draw, WORDS);

/** About 50 to 200 bytes, and 1,500 for every tenth. One in twenty has values, and never repeats. */
export const sql = (draw: Draw): string => {
  const [table, lot] = [pick(draw, TABLES), draw.random()];
  if (lot < 0.15) return `INSERT INTO ${table} (amount, owner) VALUES ($1, $2) RETURNING id`;
  if (lot < 0.25) return `UPDATE ${table} SET state = $1, changed = now() WHERE id = $2`;
  const columns = Array.from(
    { length: lot < 0.35 ? 44 : pick(draw, [3, 4]) },
    (_, at) => `"${table}"."field_${at}" AS "field_${at}"`,
  );
  const value = lot < 0.95 ? '$1' : `'${word(draw)} ${DIGITS}'`;
  return `SELECT ${columns.join(', ')} FROM "${table}" WHERE "${table}"."id" = ${value}`;
};

/** Some SDKs mask the arguments. The others send keys that never repeat. */
export const redisCommand = (draw: Draw): string => {
  if (draw.random() < 0.7) return pick(draw, ['GET ?', 'GET ?', 'SET ? ? ? ?', 'LPUSH ? ?']);
  const key = `session:${idOf(draw, 2).toString('hex')}${DIGITS}`;
  const value = idOf(draw, 13 + below(draw, 13)).toString('hex');
  return pick(draw, [`hget ${key} basket`, `hset ${key} basket ${value}`, `expire ${key} 900`]);
};

/** Every fifth is about 200 bytes long, like that of a link in an advertisement. */
export const query = (draw: Draw): string => {
  const search = `q=${encodeURIComponent(word(draw))}&page=${below(draw, 500)}`;
  if (draw.random() < 0.8) return search;
  return `${search}&utm_source=newsletter&utm_medium=email&click=${idOf(draw, 16).toString('hex')}`;
};

export const libraryAgent = (draw: Draw): string =>
  pick(draw, ['node', 'Go-http-client/1.1', 'python-requests/2.32.3']);

/** 100 to 130 bytes. */
export const browserAgent = (draw: Draw): string => {
  const system = pick(draw, [
    'X11; Linux x86_64',
    'Windows NT 10.0; Win64; x64',
    'Linux; Android 14; SM-S918B Build/UP1A.231005',
  ]);
  return `Mozilla/5.0 (${system}) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/${110 + below(draw, 30)}.0.0.0 Safari/537.36`;
};

/** A quarter of the messages never repeat. Stacks have about 100 to 1,400 bytes, and every eighth 7,000. */
export const exception = (draw: Draw) => {
  const table = pick(draw, TABLES);
  const [type, message] = pick<readonly [string, string]>(draw, [
    ['Error', `connect ECONNREFUSED 10.42.${below(draw, 8)}.10:8080`],
    ['psycopg.errors.QueryCanceled', `canceling statement on "${table}" due to statement timeout`],
    ['java.util.NoSuchElementException', `No ${table} named '${word(draw)}' in order ${DIGITS}`],
    [
      '*fmt.wrapError',
      `${`failed to load the ${table} of the order: rpc error: code = Internal desc = `.repeat(4)}the pool is exhausted`,
    ],
  ]);
  const frames = Array.from(
    { length: pick(draw, [1, 1, 1, 5, 5, 14, 18, 100]) },
    (_, at) => `\n\tat com.example.shop.${table}.Handler${at}.handle(Handler${at}.java:${40 + at})`,
  );
  return { type, message, stack: `${type}: ${message}${frames.join('')}` };
};
