// SPDX-License-Identifier: Apache-2.0
/** Who reaches whom, in three values. What nobody reports is unknown, and so is what reporters disagree on. */

/** One reporter's word on one direction. */
export interface Report {
  readonly reporter: string;
  readonly from: string;
  readonly to: string;
  readonly isUp: boolean;
  /** Of a direction that is down: the opposite one was seen to deliver. */
  readonly isOneWay?: true;
  /** In log-odds. */
  readonly weight: number;
  /** When it was so, and when it stops counting. */
  readonly atMs: number;
  readonly untilMs: number;
}

/** What is known of the connection between two members. */
export interface Link {
  readonly state: 'up' | 'down' | 'unknown';
  /** Of all who say so; 0 where it is unknown. */
  readonly weight: number;
}

/** The reports that count at one moment: the newest of each reporter on each direction. */
export class Matrix {
  readonly reports: readonly Report[];
  readonly #from: ReadonlyMap<string, readonly Report[]>;

  constructor(reports: readonly Report[], nowMs: number) {
    const slots = reports
      .filter(({ untilMs }) => nowMs < untilMs)
      .toSorted((a, b) => a.atMs - b.atMs)
      .map((each) => [`${each.reporter} ${each.from} ${each.to}`, each] as const);
    this.reports = [...new Map(slots).values()];
    this.#from = Map.groupBy(this.reports, ({ from }) => from);
  }

  /** What a member reports itself. */
  saidBy(member: string): readonly Report[] {
    return this.#from.get(member)?.filter(({ reporter }) => reporter === member) ?? [];
  }

  /** Both directions together: a connection needs both, so either end can tell of it. */
  link(a: string, b: string): Link {
    const said = [...this.#edge(a, b), ...this.#edge(b, a)];
    const [first] = said;
    if (first === undefined || said.some(({ isUp }) => isUp !== first.isUp))
      return { state: 'unknown', weight: 0 };
    return {
      state: first.isUp ? 'up' : 'down',
      weight: said.reduce((sum, { weight }) => sum + weight, 0),
    };
  }

  /** Tells whether this direction is known to be the only one of its link that loses. */
  losesAlone(from: string, to: string): boolean {
    const isSaid = (a: string, b: string): boolean =>
      this.#edge(a, b).some(({ isOneWay }) => isOneWay);
    return isSaid(from, to) && !isSaid(to, from);
  }

  #edge(from: string, to: string): readonly Report[] {
    return this.#from.get(from)?.filter((each) => each.to === to) ?? [];
  }
}
