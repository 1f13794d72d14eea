// SPDX-License-Identifier: Apache-2.0
import { Columns } from '../../../../../../src/ingestion/otlp/decode/columns.ts';
import { decodeRequest } from '../../../../../../src/ingestion/otlp/decode/decode.ts';
import { Normaliser } from '../../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { wantedSpanAttributes } from '../../../../../../src/ingestion/otlp/semantics/spans/wanted-attributes.ts';
import { NOW } from '../../../../../fixtures/otlp/feed.ts';
import { encode, type Message, REQUEST_TYPES } from '../../../../../fixtures/otlp/oracle.ts';

type Value = string | number | boolean | readonly string[];
export type Attributes = Readonly<Record<string, Value>>;

const anyValue = (value: Value): Message => {
  if (typeof value === 'object') return { arrayValue: { values: value.map(anyValue) } };
  if (typeof value === 'string') return { stringValue: value };
  return typeof value === 'boolean' ? { boolValue: value } : { intValue: String(value) };
};

export const attributes = (of: Attributes): Message[] =>
  Object.entries(of).map(([key, value]) => ({ key, value: anyValue(value) }));

/** The normaliser as it runs, with columns that are kept between requests. */
export const reader = () => {
  const columns = new Columns();
  columns.want(wantedSpanAttributes());
  const normaliser = new Normaliser();
  return (message: Message) => {
    const body = encode(REQUEST_TYPES.traces, message);
    const outcome = decodeRequest(
      { signal: 'traces', contentType: 'protobuf', encoding: '', body, limitBytes: 1 << 26 },
      columns,
    );
    if (outcome.kind !== 'decoded') throw new Error(outcome.kind);
    const { spans } = normaliser.normalise(columns, NOW);
    if (spans === undefined) throw new Error('no spans');
    return { spans, normaliser };
  };
};
