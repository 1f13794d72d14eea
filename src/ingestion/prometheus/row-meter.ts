// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { JsonApi } from './http-api.ts';

const [WINDOW_MS, HOUR_MS] = [600_000, 3_600_000];

/** Counts the rows that an API returns, by which some stores bill. */
export class RowMeter implements JsonApi {
  readonly #api: JsonApi;
  #rows = 0;
  /** The total at the start of each recent poll. */
  #marks: readonly { readonly atMs: UnixMs; readonly rows: number }[] = [];

  constructor(api: JsonApi) {
    this.#api = api;
  }

  async json(...request: Parameters<JsonApi['json']>): Promise<unknown> {
    const response = await this.#api.json(...request);
    const result = Object(response).data?.result;
    if (Array.isArray(result)) this.#rows += result.length;
    return response;
  }

  notePoll(nowMs: UnixMs): void {
    const kept = this.#marks.filter(({ atMs }) => atMs < nowMs && nowMs - atMs <= WINDOW_MS);
    this.#marks = [...kept, { atMs: nowMs, rows: this.#rows }];
  }

  /** Without the first poll, which also reads the past. `undefined`: there were too few. */
  get rowsPerHour(): number | undefined {
    const [first, last] = [this.#marks[1], this.#marks.at(-1)];
    if (!first || !last || first === last) return undefined;
    return Math.round((HOUR_MS * (last.rows - first.rows)) / (last.atMs - first.atMs));
  }
}
