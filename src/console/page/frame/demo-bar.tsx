// SPDX-License-Identifier: Apache-2.0

import type { DemoStage } from '../../model/session.ts';
import { Link } from '../ui/link.tsx';

const NEXT: Readonly<Record<DemoStage, string>> = {
  asking: 'A Helm upgrade has broken the shop. Review the request, and decide.',
  fixing: 'Time runs faster while Homeostat acts and checks the recovery.',
  healed: 'The shop has recovered.',
  declined: 'The deploy stays, and the shop keeps failing. Start the demo again to approve.',
};

/** Says on every screen that the cluster is not real, and what to do next. */
export const DemoBar = ({ stage }: { stage: DemoStage }) => (
  <p class="demo-bar" role="status" data-stage={stage}>
    <strong>The real operator on a modelled cluster.</strong> {NEXT[stage]}{' '}
    {stage === 'healed' && <Link path={['policies']}>See the track record</Link>}
  </p>
);
