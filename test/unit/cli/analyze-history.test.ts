// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { afterAll, describe, expect, it } from 'vitest';
import { EdnReader, HistoryError } from '../../../src/offline/consistency/edn.ts';
import { eventsOf } from '../../../src/offline/consistency/history-events.ts';
import { operationsOf } from '../../../src/offline/consistency/history-operations.ts';
import { ofLength } from '../../length.ts';
import { CannedTransport, say } from './canned-cluster.ts';

const nobody = new CannedTransport([], [{ path: /./, code: 0, message: 'asked a cluster' }]);
const folder = mkdtempSync(join(tmpdir(), 'history-'));
afterAll(() => rmSync(folder, { recursive: true }));

const analyze = (content: string | Buffer, ...flags: string[]) => {
  writeFileSync(join(folder, 'h'), content);
  return say(nobody, ['analyze', '--history', join(folder, 'h'), ...flags]);
};

type Event = readonly [process: number, type: string, f: string, value: unknown, key?: string];
const edn = (value: unknown) =>
  JSON.stringify(value).replaceAll('null', 'nil').replaceAll(',', ' ');
const asMap = ([process, type, f, value]: Event) =>
  `{:type :${type}, :f :${f}, :value ${edn(value)}, :process ${process}}`;
const asObject = ([process, type, f, value, key]: Event) => ({ process, type, f, value, key });
const asColumns = ([process, type, f, value]: Event) =>
  `${process}\t:${type}\t:${f}\t${edn(value)}`;
const FORMS = {
  'EDN lines': (events) => events.map(asMap).join('\n'),
  'an EDN vector with comments, tags and a nemesis': (events) =>
    `; history\n[{:process :nemesis :type :info :f :start :value #{"n1" [1/2 \\a]}} #_ {:a 1}\n${events.map((each) => `#jepsen.history.Op${asMap(each)} ; ]\n`).join('')}]`,
  'JSON lines': (events) => events.map((each) => JSON.stringify(asObject(each))).join('\n'),
  'an indented JSON array': (events) => JSON.stringify(events.map(asObject), null, 2),
  'history.txt': (events) => events.map(asColumns).join('\n'),
  'a log with other lines': (events) =>
    `INFO  jepsen.core - Worker 0 starting\n${events.map((each) => `INFO  jepsen.util - ${asColumns(each)}\n`).join('')}INFO  jepsen.util - :nemesis\t:info\t:stop\tnil`,
} satisfies Record<string, (events: readonly Event[]) => string>;
const json = FORMS['JSON lines'];

const done = (f: string, value: unknown, type = 'ok', key?: string): Event[] => [
  [0, 'invoke', f, /read|get/.test(f) ? null : value, key!],
  [0, type, f, value, key!],
];
const reading = (value: number) => [
  ...done('write', 1),
  ...done('cas', [1, 2]),
  ...done('read', value),
];

describe('analyze --history', () => {
  it.each(Object.entries(FORMS))('reads %s', async (_, write) => {
    expect(await analyze(write(reading(2)))).toMatchObject({ code: 0, complaint: '' });
    expect(await analyze(write(reading(1)))).toMatchObject({ code: 1, complaint: '' });
  });

  it.each<[string, (text: string) => string | Buffer]>([
    ['CRLF and blank lines', (text) => `\r\n${text.replaceAll('\n', '\r\n\r\n')}`],
    ['a byte order mark', (text) => `\ufeff${text}`],
    ['UTF-16', (text) => Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['gzip', (text) => gzipSync(`\ufeff${text}`)],
    ['zstd', (text) => zstdCompressSync(text)],
  ])('takes %s', async (_, wrap) => {
    for (const write of Object.values(FORMS))
      expect(await analyze(wrap(write(reading(1))))).toMatchObject({ code: 1, complaint: '' });
  });

  it('shows the counterexample with its lines', async () => {
    const text = json([
      ...done('write', 7),
      ...done('write', 1),
      ...done('write', 2),
      ...done('read', 1),
    ]);
    expect(JSON.parse((await analyze(text, '-o', 'json')).out)).toMatchObject({
      verdict: 'NotLinearizable',
      operations: 4,
      keys: 1,
      counterexample: {
        minimal: true,
        operations: [
          { operation: 'write 1', line: 3, endLine: 4, role: 'source' },
          { operation: 'write 2', line: 5, endLine: 6, role: 'conflict' },
          { operation: 'read 1', line: 7, endLine: 8, role: 'conflict' },
        ],
      },
    });
    expect((await analyze(text)).out).toMatch(/^7-8 +0 +read 1 +\.{8}\[=\]$/m);
  });

  const failedCas = [...done('write', 1), ...done('cas', [1, 2], 'fail')];
  const independent = (key: number): Event[] => [
    ...done('write', [1, 5]),
    [0, 'invoke', 'read', [key, null]],
    [0, 'ok', 'read', [key, 5]],
  ];
  it.each<[string, string, number, ...string[]]>([
    ['a failed write did not happen', json([...done('write', 1, 'fail'), ...done('read', 1)]), 1],
    [
      'a timed-out write may happen late',
      json([...done('write', 1, 'info'), ...done('read', null), ...done('read', 1)]),
      0,
    ],
    ['so may a write without an end', json([[1, 'invoke', 'write', 1], ...done('read', 1)]), 0],
    ['a failed cas says nothing in JSON', json(failedCas), 0],
    ['unless it is a mismatch', json(failedCas), 1, '--failed-cas=mismatch'],
    ['it is one in a log', FORMS['history.txt'](failedCas), 1],
    ['unless it is ignored', FORMS['history.txt'](failedCas), 0, '--failed-cas=ignore'],
    ['or names an error', `${FORMS['history.txt'](failedCas)}\t:refused`, 0],
    ['a register is absent at first', json(done('read', 0)), 1],
    ['or has the initial value', json(done('read', 0)), 0, '--initial=0'],
    ['a string is no number', json([...done('write', 1), ...done('read', '1')]), 1],
    [
      'long integers stay distinct',
      json([...done('write', 7), ...done('read', 8)]).replaceAll(/[78]/g, '1234567890123456789$&'),
      1,
    ],
    [
      'keys are independent',
      json([...done('put', 'x', 'ok', 'a'), ...done('get', '', 'ok', 'b')]),
      0,
    ],
    [
      'appends concatenate',
      json([...done('put', 'x'), ...done('append', 'y'), ...done('get', 'xy')]),
      0,
    ],
    [
      'a key may be in the value',
      json([...done('write', [2, 5]), ...done('write', [2, 6]), ...independent(1)]),
      0,
    ],
    ['and is then respected', json(independent(2)), 1],
    ['over budget is no pass', json(reading(2)), 4, '--budget=1'],
  ])('%s', async (_, text, code, ...flags) => {
    expect(await analyze(text, ...flags)).toMatchObject({ code, complaint: '' });
  });

  const first = json(done('write', 1));
  it.each<[string, string | Buffer, RegExp, ...string[]]>([
    ['an empty file', '', /no successful operation/],
    ['prose', 'hello\n', /no successful operation/],
    ['only failed operations', json(done('write', 1, 'fail')), /no successful operation/],
    ['truncated gzip', gzipSync(first).subarray(0, 30), /truncated/],
    ['binary data', Buffer.from([0xc3, 0x28, 0xff]), /UTF-8/],
    ['truncated JSON', `${first}\n{"process":0,"ty`, /h:3: /],
    ['truncated EDN', `[${asMap(reading(1)[0]!)}\n{:type :ok`, /h:2: /],
    ['a truncated log', '0\t:invoke\t:write\t1\n0\t:ok\t:wri', /h:2: /],
    ['a missing field', `${first}\n\n{"type":"ok"}`, /h:4: .*process/],
    ['an unknown function', json(done('txn', [])), /h:1: .*txn/],
    ['a result without a call', json(reading(1).slice(1)), /h:1: /],
    ['two open calls of one process', json(reading(1).toSpliced(1, 1)), /h:2: /],
    ['a cas of one value', json(done('cas', 1)), /h:1: /],
    ['a wrong budget', first, /--budget/, '--budget=0'],
    ['a wrong initial value', first, /--initial/, '--initial=['],
    ['a wrong meaning of a failed cas', first, /--failed-cas/, '--failed-cas=x'],
  ])('refuses %s', async (_, content, complaint, ...flags) => {
    expect(await analyze(content, ...flags)).toEqual({
      code: 2,
      out: '',
      complaint: expect.stringMatching(complaint),
    });
  });
});

describe('the parsers', () => {
  const runs = { seed: 1, numRuns: ofLength(600, 100_000) };

  it('read any string back', async () => {
    await fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom(...'"\\/\n\t\0un0;é😀') }),
        (text) => new EdnReader(JSON.stringify(text)).read() === text,
      ),
      runs,
    );
  });

  it('read a damaged history, or name a line of it', async () => {
    const pieces = [
      ...'{}[]()"\\#;:, \n\t1',
      '#_',
      '#{',
      'nil',
      '\\u12',
      '',
      '['.repeat(9999),
      '#a '.repeat(9999),
    ];
    const edit = fc.tuple(fc.nat(600), fc.nat(5), fc.constantFrom(...pieces));
    const whole = fc.constantFrom(...Object.values(FORMS).map((write) => write(reading(1))));
    await fc.assert(
      fc.property(whole, fc.array(edit, { maxLength: 4 }), (original, edits) => {
        const text = edits.reduce(
          (all, [at, cut, piece]) => all.slice(0, at) + piece + all.slice(at + cut),
          original,
        );
        try {
          operationsOf(eventsOf(text).events, { initial: null, isFailedCasMismatch: true });
          return true;
        } catch (error) {
          if (!(error instanceof HistoryError)) throw error;
          return error.line >= 1 && error.line <= text.split('\n').length;
        }
      }),
      runs,
    );
  });
});
