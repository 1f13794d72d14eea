// SPDX-License-Identifier: Apache-2.0
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { requestsOf, surveyRecording } from '../../../../src/offline/backtest/recording.ts';
import { memoryLine, START_MS } from './past.ts';

const folder = mkdtempSync(join(tmpdir(), 'recording-'));
afterAll(() => rmSync(folder, { recursive: true }));

const read = async (...contents: readonly (string | Buffer)[]) => {
  const paths = contents.map((content, index) => {
    writeFileSync(join(folder, `${index}`), content);
    return join(folder, `${index}`);
  });
  const recording = await surveyRecording(paths, () => undefined);
  const seconds: number[] = [];
  for await (const job of requestsOf(recording))
    seconds.push((job.receivedAtMs - START_MS) / 1_000);
  return { seconds: seconds.map(Math.round), notes: recording.notes.join() };
};

const linesAt = (...seconds: readonly number[]) =>
  seconds.map((each) => memoryLine(each, { a: 1 }));
const textAt = (...seconds: readonly number[]): string => linesAt(...seconds).join('');
/** More than is read of a file at once. */
const SECONDS = [...Array(400).keys()];
const [LINES, TEXT] = [linesAt(...SECONDS), textAt(...SECONDS)];

const framed = (bodies: readonly Buffer[]): Buffer =>
  Buffer.concat(bodies.flatMap((body) => [Buffer.of(0, 0, body.length >> 8, body.length), body]));
const PACKED = LINES.map((line) => zstdCompressSync(line));

describe('a recording', () => {
  it.each([
    ['lines', TEXT],
    [
      'lines that end where a read does',
      LINES.map((line) => `${line.trim().padEnd(1_023)}\n`).join(''),
    ],
    ['lines from Windows', `\ufeff\r\n${TEXT.replaceAll('\n', '\r\n\r\n')}`],
    ['UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
    ['indented JSON', LINES.map((line) => JSON.stringify(JSON.parse(line), null, 2)).join('\n')],
    ['gzip', gzipSync(TEXT)],
    ['zstd', zstdCompressSync(TEXT)],
    ['zstd in many frames', Buffer.concat(PACKED)],
    ['zstd behind lengths', framed(PACKED)],
  ])('is read as %s', async (_, content) => {
    expect(await read(content)).toEqual({ seconds: SECONDS, notes: '' });
  });

  it.each([
    ['lines', TEXT.slice(0, -30), '1 of 400 requests were skipped; number 400'],
    ['frames', framed(PACKED).subarray(0, -30), 'it ends in the middle of a request'],
    ['zstd', Buffer.concat([...PACKED, Buffer.from('no frame')]), 'is read up to request'],
    ['gzip', gzipSync(TEXT).subarray(0, -30), 'is read up to request'],
  ])('of %s that is cut off is played as far as it goes', async (_, content, note) => {
    const { seconds, notes } = await read(content);
    expect(seconds.slice(0, 200)).toEqual(SECONDS.slice(0, 200));
    expect(notes).toContain(note);
  });

  it('of several files is played in the order of time', async () => {
    expect((await read(textAt(5, 6), '', textAt(1, 3), textAt(2, 4))).seconds).toEqual([
      1, 2, 3, 4, 5, 6,
    ]);
  });

  it('keeps its gaps, but does not follow a sender whose clock is wrong', async () => {
    expect((await read(textAt(1, 2, 9_000, 9_001, 20_000))).seconds).toEqual([
      1, 2, 9_000, 9_001, 20_000,
    ]);
    expect(Math.max(...(await read(textAt(9_000, 1, 2, 9_000, 3, 4, 5))).seconds)).toBe(5);
  });

  it('says that files were joined', async () => {
    expect((await read(TEXT + TEXT)).notes).toContain('pass their directory instead');
  });
});
