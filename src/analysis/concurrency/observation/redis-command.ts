// SPDX-License-Identifier: Apache-2.0
/** Reads a Redis command as SDKs write it: `SET cart:7 ?`, `set cart:7 [1 other arguments]` or `SET ? ?`. */
import type { Guard, StatementForm } from './observed.ts';
import type { ParsedStatement } from './sql-statement.ts';

const KINDS: readonly (readonly [RegExp, StatementForm['effect'], Guard?])[] = [
  [
    /^(?:[HM]?GET|GETEX|HMGET|HGETALL|H?EXISTS|JSON\.GET|SISMEMBER|SMEMBERS|ZSCORE|LRANGE)$/,
    'read',
  ],
  [/^(?:[HM]?SET|P?SETEX|HMSET|JSON\.SET|LSET|H?DEL|UNLINK)$/, 'write'],
  [/^[HM]?SETNX$/, 'write', 'advisory-lock'],
  [
    /^(?:[HZ]?(?:IN|DE)CR\w*|APPEND|GETSET|GETDEL|[LR](?:PUSH|POP)|[SXZ]ADD|[SZ]REM)$/,
    'write',
    'atomic',
  ],
  [/^WATCH$/, 'other', 'watch'],
  [/^MULTI$/, 'begin'],
  [/^EXEC$/, 'commit'],
  [/^DISCARD$/, 'rollback'],
];
const HAS_FIELD = /^H(?:GET|SET|SETNX|EXISTS|DEL|INCR\w*)$/;
const MAX_WORDS = 8;

/** Reads the first command of a text. */
export const parseRedis = (command: string): ParsedStatement => {
  const [name = '', ...rest] = command
    .replace(/\[\d+ other.*|\n.*/s, '')
    .trim()
    .split(' ', MAX_WORDS);
  const operation = /^[a-z.]{1,24}$/i.test(name) ? name.toUpperCase() : '';
  const [, effect = 'other', guard] = KINDS.find(([pattern]) => pattern.test(operation)) ?? [];
  const isConditional = operation === 'SET' && rest.slice(2).some((word) => /^nx$/i.test(word));
  const guards: Guard[] = isConditional ? ['advisory-lock'] : guard === undefined ? [] : [guard];
  const parts = effect === 'other' ? [] : HAS_FIELD.test(operation) ? ['key', 'field'] : ['key'];
  const values = parts.flatMap((part, at) => {
    const text = rest[at] ?? '?';
    return text === '?' ? [] : [[part, { type: 'literal', text, position: -1 }] as const];
  });
  const expires = /SETEX$/.test(operation) || (operation === 'SET' && rest.length > 2);
  const columns = { conditions: [], selected: [], assigned: expires ? ['expiry'] : [] };
  return {
    form: { text: operation, operation, effect, tables: [], guards, ...columns },
    values: new Map(values),
  };
};
