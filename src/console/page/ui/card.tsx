// SPDX-License-Identifier: Apache-2.0
import type { ComponentChildren } from 'preact';
import { valueText } from '../format.ts';

interface CardProps {
  title: string;
  count?: number | undefined;
  /** At the right of the title. */
  aside?: ComponentChildren;
  children: ComponentChildren;
}

/** A titled section of a screen. */
export const Card = ({ title, count, aside, children }: CardProps) => (
  <section class="card">
    <header>
      <h2>{title}</h2>
      {count ? <span class="count">{valueText(count, 'count')}</span> : null}
      {aside && <div class="aside">{aside}</div>}
    </header>
    <div class="card-body">{children}</div>
  </section>
);

/** Named values in a row; those without a value are not shown. */
export const Facts = ({ facts }: { facts: Readonly<Record<string, ComponentChildren>> }) => (
  <dl class="facts">
    {Object.entries(facts).map(([name, value]) =>
      value === null || value === undefined || value === '' ? null : (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ),
    )}
  </dl>
);
