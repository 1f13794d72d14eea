// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Columns } from '../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../src/ingestion/otlp/decode/decode.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { wantedSpanAttributes } from '../../../../../src/ingestion/otlp/semantics/spans/wanted-attributes.ts';
import { NOW } from '../../../../fixtures/otlp/feed.ts';
import { encode, type Message, REQUEST_TYPES } from '../../../../fixtures/otlp/oracle.ts';
import { logsRequest, nano, serverSpan, tracesRequest } from '../../../../fixtures/otlp/samples.ts';

const KEY = { key: 'feature_flag.key', value: { stringValue: 'cache' } };
const timeUnixNano = nano(NOW);

const changesOf = (signal: 'logs' | 'traces', request: Message) => {
  const columns = new Columns();
  columns.want(wantedSpanAttributes());
  const body = encode(REQUEST_TYPES[signal], request);
  decodeRequest(
    { signal, contentType: 'protobuf', encoding: '', body, limitBytes: 1 << 20 },
    columns,
  );
  return new Normaliser().normalise(columns, NOW).changes ?? [];
};
const inSpan = (fields: Message) => changesOf('traces', tracesRequest([serverSpan(NOW, fields)]));
const inLog = (fields: Message) => changesOf('logs', logsRequest([{ timeUnixNano, ...fields }]));

const CARRIERS: Record<string, (attributes: Message[]) => ReturnType<typeof changesOf>> = {
  'a span': (attributes) => inSpan({ attributes }),
  'the old span event': (attributes) =>
    inSpan({ events: [{ timeUnixNano, name: 'feature_flag', attributes }] }),
  'the new span event': (attributes) =>
    inSpan({ events: [{ timeUnixNano, name: 'feature_flag.evaluation', attributes }] }),
  'a log record': (attributes) => inLog({ attributes }),
  'a log event': (attributes) => inLog({ eventName: 'feature_flag.evaluation', attributes }),
};

describe.each(Object.entries(CARRIERS))('a flag in %s', (_, read) => {
  const variantOf = (name: string, value: Message) =>
    read([KEY, { key: `feature_flag.${name}`, value }])[0]?.variant;

  it('is read under every name of its result', () => {
    expect(variantOf('variant', { stringValue: 'on' })).toBe('on');
    expect(variantOf('result.variant', { stringValue: '50%' })).toBe('50%');
    expect(variantOf('result.value', { boolValue: true })).toBe('true');
    expect(read([KEY])).toEqual([]);
  });

  it('has values that can be told apart, but not read', () => {
    const variants = [
      variantOf('variant', { stringValue: 'ann@example.com' }),
      ...[{ stringValue: 'secret' }, { intValue: 1 }, { intValue: 2 }, { doubleValue: 0.5 }].map(
        (value) => variantOf('result.value', value),
      ),
    ];
    expect(new Set(variants).size).toBe(5);
    for (const variant of variants) expect(variant).toMatch(/^#[\w+/]{27}=$/);
  });
});

it('reads the flags of many spans as it reads those of log records, without the repeats', async () => {
  const attribute = fc.record({
    key: fc
      .constantFrom('key', 'key', 'variant', 'result.variant', 'result.value')
      .map((name) => `feature_flag.${name}`),
    value: fc.constantFrom<Message>(
      ...['', 'a', 'b', 'ab', 'true', 'x'.repeat(513)].map((stringValue) => ({ stringValue })),
      { boolValue: true },
      { intValue: 1 },
    ),
  });
  const all = await fc.sample(fc.array(attribute, { maxLength: 5 }), { seed: 1, numRuns: 600 });
  const said = (changes: ReturnType<typeof changesOf>) =>
    changes.map(({ flag, variant }) => `${flag} ${variant}`);
  const logs = logsRequest(all.map((attributes) => ({ timeUnixNano, attributes })));
  const expected = [...new Set(said(changesOf('logs', logs)))];
  expect(expected.length).toBeGreaterThan(20);
  const links = [
    { attributes: [KEY, { key: 'feature_flag.variant', value: { stringValue: 'link' } }] },
  ];
  for (const isInEvent of [false, true]) {
    const spans = all.map((attributes) =>
      serverSpan(
        NOW,
        isInEvent ? { links, events: [{ timeUnixNano, attributes }] } : { attributes },
      ),
    );
    expect(said(changesOf('traces', tracesRequest(spans)))).toEqual(expected);
  }
});

it('reads the value of a flag from the body of its event', () => {
  const [on, off] = [true, false].map((boolValue) => {
    const body = { kvlistValue: { values: [{ key: 'value', value: { boolValue } }] } };
    return inLog({ eventName: 'feature_flag.evaluation', attributes: [KEY], body })[0];
  });
  expect([on?.flag, off?.flag]).toEqual(['cache', 'cache']);
  expect(on?.variant).not.toBe(off?.variant);
});
