// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { JsonTranscoder } from '../../../../../src/ingestion/otlp/decode/json.ts';
import { PlainAttributes } from '../../../../../src/ingestion/otlp/decode/json-attributes.ts';
import { EXPORT_REQUESTS } from '../../../../../src/ingestion/otlp/decode/json-schema.ts';
import { ProtobufWriter } from '../../../../../src/ingestion/otlp/decode/protobuf-writer.ts';

const LIMIT = 1 << 20;

/** Transcodes a text from its second character on. */
const plain = (text: string, behind = ']'.repeat(32)) => {
  const out = new ProtobufWriter(64, LIMIT);
  const bytes = new TextEncoder().encode(`[${text}${behind}`);
  const end = new PlainAttributes(new DataView(bytes.buffer), out).transcode(1, 1);
  return { end: end - 1, bytes: Buffer.from(out.bytes()).toString('hex') };
};

/** The message that one resource with these attributes becomes. */
const request = (attributes: string): string => {
  const text = `{"resourceSpans":[{"resource":{"attributes":[${attributes}]}}]}`;
  const transcoder = new JsonTranscoder(Buffer.from(text), LIMIT, new ProtobufWriter(0, 0));
  return Buffer.from(transcoder.transcode(EXPORT_REQUESTS.traces)).toString('hex');
};

describe('PlainAttributes', () => {
  it('writes the bytes that the same attribute with white space becomes', () => {
    const texts = [0, 1, 2, 3, 4, 5, 100, 127, 128, 255, 256, 257, 16_384].map((length) =>
      JSON.stringify({ stringValue: 'ä'.repeat(length % 2) + 'x'.repeat(length) }),
    );
    const integers = ['0', '7', '127', '128', '007', '999999999'].map((text) =>
      JSON.stringify({ intValue: text }),
    );
    for (const key of ['', 'k', 'http.route', 'k'.repeat(300)]) {
      for (const value of [...texts, ...integers]) {
        const text = `{"key":"${key}","value":${value}}`;
        const { end, bytes } = plain(text);
        expect([text, end]).toEqual([text, Buffer.byteLength(text)]);
        expect(request(`{ ${text.slice(1)}`)).toContain(bytes);
        expect(request(text)).toBe(request(`{ ${text.slice(1)}`));
      }
    }
  });

  it('leaves every other form alone, and writes nothing', () => {
    for (const text of [
      '{"key":"k","value":{"intValue":"1234567890"}}',
      '{"key":"k","value":{"intValue":"-1"}}',
      '{"key":"k","value":{"intValue":""}}',
      '{"key":"k","value":{"intValue":1}}',
      '{"key":"k","value":{"boolValue":true}}',
      '{"key":"k\\n","value":{"stringValue":"v"}}',
      '{"key":"k","value":{"stringValue":"\\n"}}',
      '{"key":"k","value":{"stringValue":"v"} }',
      '{"key":"k","value":{"stringValue":"v","x":1}}',
      '{"value":{"stringValue":"v"},"key":"k"}',
      '{}',
    ]) {
      expect([text, plain(text)]).toEqual([text, { end: -2, bytes: '' }]);
    }
  });

  it('does not read behind the end', () => {
    for (const value of ['{"stringValue":"value"}', '{"intValue":"12345"}']) {
      const text = `{"key":"some.key","value":${value}}`;
      for (let length = 0; length < text.length; length += 1) {
        expect(plain(text.slice(0, length), '')).toEqual({ end: -2, bytes: '' });
      }
    }
  });
});
