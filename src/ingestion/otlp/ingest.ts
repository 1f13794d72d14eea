// SPDX-License-Identifier: Apache-2.0
import type { Sink, SinkAnswer } from '../../base/domain/telemetry/telemetry.ts';
import { Columns } from './decode/columns.ts';
import { decodeRequest } from './decode/decode.ts';
import type { Normaliser } from './semantics/normalise.ts';
import { wantedSpanAttributes } from './semantics/spans/wanted-attributes.ts';
import { SenderWatch } from './sender-watch.ts';
import type { ExportJob, ReceiverAnswer } from './server/port-messages.ts';

/** What an {@link Ingest} works with. */
export interface IngestParts {
  readonly normaliser: Normaliser;
  readonly sink: Sink;
  /** Limit of a body in bytes, before and after decompression. */
  readonly limitBytes: number;
}

/**
 * The analysis worker's side of reception: decode, normalise, offer to the sink, answer. Jobs are
 * taken one after the other in the order of the calls; a job that the sink did not accept leaves no
 * trace. The caller bounds how many jobs wait.
 */
export class Ingest {
  readonly senders: SenderWatch;
  readonly #parts: IngestParts;
  readonly #columns = new Columns();
  #wanted = wantedSpanAttributes();
  #wantedNames = '';
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: IngestParts) {
    this.#parts = parts;
    this.senders = new SenderWatch(parts.normaliser.trustedNamespaces);
  }

  /**
   * Sets the attributes of spans and log records that are decoded besides those that everybody gets;
   * in force from the next request on.
   */
  want(names: readonly string[]): void {
    // Called after every query, and compiling the set takes milliseconds.
    const joined = names.join('\0');
    if (joined !== this.#wantedNames) this.#wanted = wantedSpanAttributes(names);
    this.#wantedNames = joined;
  }

  /** Never rejects. */
  accept(job: ExportJob): Promise<ReceiverAnswer> {
    const answer = this.#last.then(() => this.#accept(job));
    this.#last = answer;
    return answer;
  }

  async #accept(job: ExportJob): Promise<ReceiverAnswer> {
    const { normaliser, sink, limitBytes } = this.#parts;
    try {
      this.#columns.want(this.#wanted);
      const outcome = decodeRequest(
        { ...job, body: new Uint8Array(job.body), limitBytes },
        this.#columns,
      );
      if (outcome.kind !== 'decoded') return outcome;
      const authority = this.senders.authorityOf(job);
      const batch = normaliser.normalise(outcome.columns, job.receivedAtMs, authority);
      const offered = await sink.offer(job.isPolled ? { ...batch, isPolled: true } : batch);
      if (offered.kind === 'busy') {
        normaliser.rollback();
        return offered;
      }
      normaliser.commit();
      return this.#acknowledge(job, offered, { ...batch });
    } catch (error) {
      normaliser.rollback();
      return { kind: 'unavailable', message: `the request could not be applied: ${String(error)}` };
    }
  }

  /** What the normaliser rejected and what the sink did not take are both told. */
  #acknowledge(
    job: ExportJob,
    offered: Exclude<SinkAnswer, { kind: 'busy' }>,
    batch: { readonly rejected: number; readonly rejectionMessage: string; readonly items: number },
  ): ReceiverAnswer {
    const dropped = offered.kind === 'partial' ? offered.rejected : 0;
    const rejected = Math.min(batch.items, batch.rejected + dropped);
    const parts = [
      batch.rejectionMessage,
      offered.kind === 'partial' ? offered.message : '',
      // Keys that nobody knows are no fault, unless that is why there is nothing to take.
      rejected > 0 || batch.items === 0 ? this.#columns.passedOver : '',
    ];
    const { normaliser } = this.#parts;
    if (rejected === 0) parts.push(normaliser.warning(this.#columns, job.receivedAtMs));
    parts.push(this.senders.note(job, normaliser.senderFacts));
    const message = parts.filter((part) => part !== '').join('; ');
    return rejected === 0 && message === ''
      ? { kind: 'accepted' }
      : { kind: 'partial', rejected, message };
  }
}
