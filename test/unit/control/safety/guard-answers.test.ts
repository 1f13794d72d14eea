// SPDX-License-Identifier: Apache-2.0
// The type checker runs these assertions.
import { expectTypeOf, it } from 'vitest';
import type { ChangeFacts } from '../../../../src/control/safety/change-facts.ts';
import type { GuardTable } from '../../../../src/control/safety/guard-table.ts';

type Table = GuardTable<ChangeFacts>;

it('a table that leaves a guard out does not compile', () => {
  expectTypeOf<Omit<Table, 'budget'>>().not.toExtend<Table>();
});

it('an exemption without a reason does not compile', () => {
  expectTypeOf<{ exempt: 'because it evicts no pod' }>().toExtend<Table['budget']>();
  expectTypeOf<{ exempt: '' }>().not.toExtend<Table['budget']>();
});

it('a guard does not apply to an action that does not gather its facts', () => {
  expectTypeOf<'applies'>().toExtend<Table['notPaused']>();
  expectTypeOf<'applies'>().not.toExtend<Table['corroborated']>();
});
