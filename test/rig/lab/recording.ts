// SPDX-License-Identifier: Apache-2.0
// What an observer got from real members while a fault was played: their answers and their metrics, as they came.
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import type {
  Answer,
  CommitProof,
  Membership,
  MemberView,
} from '../../../src/base/domain/evidence/quorum.ts';
import type { Cast } from './scenarios.ts';

/** One look at all members. */
export interface Frame {
  readonly atMs: number;
  readonly members: readonly {
    readonly view: Answer<MemberView>;
    readonly membership: Answer<Membership>;
    readonly proof: Answer<CommitProof>;
    /** Lines of Prometheus text; none when the scrape failed. */
    readonly metrics: readonly string[];
  }[];
}

/** A frame a second, timed from the start of the fault; the first ones are of a whole group. */
export interface Recording {
  readonly cast: Cast;
  readonly frames: readonly Frame[];
}

/** JSON in which a bigint is a string such as `"7n"`. */
export const toText = (value: unknown): string =>
  JSON.stringify(value, (_, each) => (typeof each === 'bigint' ? `${each}n` : each));

/** Undoes `toText`. */
export const fromText = <T>(text: string): T =>
  JSON.parse(text, (_, each) =>
    typeof each === 'string' && /^\d+n$/.test(each) ? BigInt(each.slice(0, -1)) : each,
  );

const fileOf = (fault: string, size: number): string =>
  join(import.meta.dirname, `../../fixtures/quorum/${fault}-of-${size}.json.gz`);

/** Replaces the recording among the fixtures. */
export const writeRecording = (fault: string, size: number, recording: Recording): void =>
  writeFileSync(fileOf(fault, size), gzipSync(toText(recording)));

/** Throws when there is none. */
export const readRecording = (fault: string, size: number): Recording =>
  fromText(gunzipSync(readFileSync(fileOf(fault, size))).toString());
