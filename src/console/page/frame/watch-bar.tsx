// SPDX-License-Identifier: Apache-2.0
import { Disclosure } from '../ui/disclosure.tsx';
import { Prose } from '../ui/prose.tsx';

/** Says on every screen that nothing is healed, and what can be seen from this machine. */
export const WatchBar = ({ notes }: { notes: readonly string[] }) => (
  <div class="demo-bar">
    <Disclosure summary="Watching only: nothing is installed or changed. What can it see?">
      {() =>
        notes.map((text) => (
          <p key={text}>
            <Prose text={text} />
          </p>
        ))
      }
    </Disclosure>
  </div>
);
