// SPDX-License-Identifier: Apache-2.0
import type { Dice } from '../dice.ts';
import type { Episode, Event, Service } from '../episode.ts';
import type { World } from '../world/world.ts';

/** A kind of event. To add one, list it in index.ts. */
export interface EventKind {
  readonly name: string;
  readonly variants: readonly string[];
  /** How often it is drawn, relative to the others. */
  readonly weight: number;
  /** The same beside another event; missing: `weight`. */
  readonly nearWeight?: number;
  /**
   * What it disturbs: the `template` or only the `pods` of its service, `requests` or `memory`, a
   * `node`, the `sight` of the operator, or only `batch` work of its own.
   */
  readonly changes: 'template' | 'pods' | 'requests' | 'memory' | 'node' | 'sight' | 'batch';
  /** The services that it touches; missing: its own. */
  readonly touches?: (episode: Episode, event: Event) => readonly string[];
  /** Returns whether it is a fault that nothing in the cluster or the telemetry announces. */
  readonly isUnseenFault?: (episode: Episode, event: Event) => boolean;
  /** Draws its numbers, and what its service `needs` to be like. */
  draw(
    dice: Dice,
    variant: string,
    service: Service,
  ): Partial<Pick<Event, 'forS' | 'size'>> & { readonly needs?: Partial<Service> };
  /** Runs at second 0. */
  prepare?(world: World, event: Event): void;
  /** Runs at the event's time. `index` is its place in the episode. */
  happen(world: World, event: Event, index: number): void;
}

/** For an event that may touch any service. */
export const everyService = ({ services }: Episode): readonly string[] =>
  services.map(({ name }) => name);
