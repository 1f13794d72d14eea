// SPDX-License-Identifier: Apache-2.0
/** Decodes, normalises and applies one input of a fuzz run, and says what is wrong with what came of it. */

import { deepStrictEqual } from 'node:assert';
import type {
  Batch,
  SignalKind,
  Sink,
  SinkAnswer,
} from '../../../src/base/domain/telemetry/telemetry.ts';
import { Columns } from '../../../src/ingestion/otlp/decode/columns.ts';
import { type DecodeOutcome, decodeRequest } from '../../../src/ingestion/otlp/decode/decode.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import type { ReceiverAnswer } from '../../../src/ingestion/otlp/server/port-messages.ts';
import type { Input } from '../../fixtures/otlp/mutations.ts';
import { measuredIn } from '../../fixtures/otlp/new-requests.ts';
import { decode, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { expected, rebuild } from '../../fixtures/otlp/rebuild.ts';

/** What came of an input, for the table. */
export interface Verdict {
  readonly outcome: ReceiverAnswer['kind'];
  /** How the oracle's reading compares; `none`: it was not asked. */
  readonly oracle: 'agrees' | 'refuses too' | 'only ours' | 'only the oracle' | 'none';
}

/** The time at which everything is received. */
export const RECEIVED_AT_MS = 1_800_000_000_000;

/** Depth is limited here and not by protobuf; and protobufjs skips a varint however long it is. */
const STRICTER = /deep|more than 10 bytes/;

/** Answers as it is told, and looks at every batch. */
class CheckingSink implements Sink {
  answer: SinkAnswer = { kind: 'accepted' };
  offered: Batch | null = null;

  offer(batch: Batch): Promise<SinkAnswer> {
    checkBatch(batch);
    this.offered = batch;
    return Promise.resolve(this.answer);
  }
}

const checkBatch = (batch: Batch): void => {
  if (batch.rejected > batch.items) throw new Error('more items were rejected than came');
  if (batch.rejected > 0 !== batch.rejectionMessage.length > 0) {
    throw new Error('a rejection without a reason, or a reason without one');
  }
  for (const { value, timeMs } of batch.gauges) {
    if (!Number.isFinite(value) || value < 0) throw new Error('a bad sample got through');
    if (!Number.isSafeInteger(timeMs)) throw new Error('a bad time got through');
  }
  for (const { count } of measuredIn(batch)) {
    if (!Number.isFinite(count) || count < 0) throw new Error('a bad count got through');
  }
};

/** What of a batch must be the same when it is offered again. */
const meaningOf = (batch: Batch | null): unknown =>
  batch === null
    ? null
    : {
        gauges: batch.gauges,
        rivals: batch.rivals,
        requests: measuredIn(batch),
        items: batch.items,
        rejected: batch.rejected,
        rejectionMessage: batch.rejectionMessage,
        spans: batch.spans?.rows,
        usable: batch.spans?.isUsable.slice(0, batch.spans.rows),
      };

/** Judges inputs one after the other, on one state that is as long as the run. */
export class Judge {
  readonly #columns = new Columns();
  readonly #sink = new CheckingSink();
  readonly #normaliser = new Normaliser({ maxSeries: 500, maxResources: 500 });
  readonly #ingests = new Map<number, Ingest>();

  /** What the normaliser has counted. */
  get counters(): Readonly<Record<string, unknown>> {
    return { ...this.#normaliser.counters };
  }

  /**
   * Judges one input.
   * @param isRetried offers it once to a busy sink first: what follows must be the same as without
   * @throws when it crashed, got the wrong answer, was applied in part, or was read otherwise than the oracle reads it
   */
  async judge(input: Input, signal: SignalKind, isRetried: boolean): Promise<Verdict> {
    const oracle = this.#compare(input, signal);
    const job = {
      signal,
      contentType: input.contentType,
      encoding: input.encoding,
      receivedAtMs: RECEIVED_AT_MS,
    };
    const offer = async (answer: SinkAnswer): Promise<ReceiverAnswer> => {
      this.#sink.answer = answer;
      this.#sink.offered = null;
      const body = new Uint8Array(input.body).buffer;
      return await this.#at(input.limitBytes).accept({ ...job, body });
    };
    let refusedBatch: unknown;
    const { evicted } = this.counters;
    if (isRetried) {
      const before = this.#traces();
      const answer = await offer({ kind: 'busy', retryAfterMs: 1 });
      refusedBatch = meaningOf(this.#sink.offered);
      deepStrictEqual(this.#traces(), before, 'a batch that was not accepted left a trace');
      if (answer.kind === 'accepted' || answer.kind === 'partial') {
        throw new Error('acknowledged what the sink did not take');
      }
    }
    const answer = await offer({ kind: 'accepted' });
    if (isRetried && this.counters['evicted'] === evicted) {
      deepStrictEqual(meaningOf(this.#sink.offered), refusedBatch, 'a retry means another thing');
    }
    this.#checkAnswer(input, answer);
    return { outcome: answer.kind, oracle };
  }

  /** What must be as before when nothing was accepted: all but what a full table forgot for it. */
  #traces(): unknown {
    return { ...structuredClone(this.counters), evicted: 0 };
  }

  /** The limit is set once for an ingest; all share the state. */
  #at(limitBytes: number): Ingest {
    let found = this.#ingests.get(limitBytes);
    if (found === undefined) {
      found = new Ingest({ normaliser: this.#normaliser, sink: this.#sink, limitBytes });
      this.#ingests.set(limitBytes, found);
    }
    return found;
  }

  #checkAnswer({ expected: wanted }: Input, answer: ReceiverAnswer): void {
    const isAcknowledged = answer.kind === 'accepted' || answer.kind === 'partial';
    if (isAcknowledged !== (this.#sink.offered !== null)) {
      throw new Error(`${answer.kind}, but the sink was ${isAcknowledged ? 'not ' : ''}offered it`);
    }
    // Only the state of the analysis gives these; an input must not.
    if (answer.kind === 'unavailable') throw new Error(`crashed: ${answer.message}`);
    if (answer.kind === 'busy') throw new Error('busy without a reason');
    if (
      answer.kind === 'invalid' &&
      answer.message.startsWith('the request could not be decoded')
    ) {
      throw new Error(`crashed: ${answer.message}`);
    }
    if (wanted === 'same' ? !isAcknowledged : wanted !== 'any' && wanted !== answer.kind) {
      throw new Error(`${answer.kind} where ${wanted} is right: ${JSON.stringify(answer)}`);
    }
    if (wanted === 'any' && answer.kind === 'unsupportedEncoding') {
      throw new Error('an encoding that is taken was refused');
    }
  }

  /** Decodes every attribute, and compares with what the oracle makes of the same bytes. */
  #compare(input: Input, signal: SignalKind): Verdict['oracle'] {
    const columns = this.#columns;
    const outcome = decodeRequest({ ...input, signal }, columns);
    if (outcome.kind !== 'decoded' && columns.items !== 0) {
      throw new Error('rows are left after a refusal');
    }
    if (input.meaning === null || input.expected === 'tooLarge') return 'none';
    if (outcome.kind === 'unsupportedEncoding' || outcome.kind === 'tooLarge') return 'none';
    const read = oracleReads(signal, input.meaning);
    if (read instanceof Error) {
      if (outcome.kind !== 'decoded') return 'refuses too';
      // Text that is not UTF-8 does not break a batch here.
      if (read.message.includes('utf-8')) return 'only ours';
      throw new Error(`the oracle refuses what was decoded: ${read.message}`);
    }
    if (outcome.kind !== 'decoded') {
      if (STRICTER.test(outcome.message)) return 'only the oracle';
      throw new Error(`the oracle reads what was refused: ${outcome.message}`);
    }
    this.#same(outcome, signal, read);
    return 'agrees';
  }

  #same(
    { columns }: Extract<DecodeOutcome, { kind: 'decoded' }>,
    signal: SignalKind,
    message: Readonly<Record<string, unknown>>,
  ): void {
    deepStrictEqual(asBuffers(rebuild(columns)), asBuffers(expected(signal, message)));
  }
}

/** Bytes are bytes, whichever class has them. */
const asBuffers = (value: unknown): unknown => {
  if (value instanceof Uint8Array) return Buffer.from(value);
  if (Array.isArray(value)) return value.map(asBuffers);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, asBuffers(each)]));
};

const oracleReads = (signal: SignalKind, bytes: Buffer): Record<string, unknown> | Error => {
  try {
    return decode(REQUEST_TYPES[signal], bytes);
  } catch (error) {
    return error as Error;
  }
};
