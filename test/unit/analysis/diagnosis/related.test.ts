// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { disturbancesOf } from '../../../../src/analysis/diagnosis/disturbances.ts';
import {
  cart,
  index,
  party,
  rose,
  search,
  seen,
  situationWith,
  traced,
  web,
} from './situations.ts';

const findings = fc.array(
  fc
    .tuple(
      fc.constantFrom(web, search, cart, index),
      fc.constantFrom('failing', 'slow', 'selfTime', 'logs', 'crash'),
      fc.integer({ min: 1, max: 50 }),
    )
    .map(([at, family, evidence]) => traced(at, family, { evidence })),
  { maxLength: 3 },
);

it('diagnoses a namespace in the same way beside a fault in an unrelated one', () =>
  fc.assert(
    fc.property(findings, fc.boolean(), (own, hasRise) => {
      const more = { rises: hasRise ? [rose(cart, 'slow', 8)] : [] };
      const other = party('web', 'lab');
      const beside = disturbancesOf(
        situationWith([...own, seen(other, 'crash', { isFiring: true })], more),
      );
      expect(
        beside.filter(({ suspects: [cause] }) => cause.party.workload?.namespace === 'shop'),
      ).toEqual(disturbancesOf(situationWith(own, more)));
    }),
    { numRuns: 200 },
  ));
