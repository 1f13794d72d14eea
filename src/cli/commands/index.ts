// SPDX-License-Identifier: Apache-2.0

import type { Subcommand } from '../subcommand.ts';
import { analyze } from './analyze.ts';
import { approve } from './approve.ts';
import { backtest } from './backtest.ts';
import { caseFile } from './case-file.ts';
import { completion } from './completion.ts';
import { demo } from './demo.ts';
import { diff } from './diff.ts';
import { doctor } from './doctor.ts';
import { explain } from './explain.ts';
import { fix } from './fix.ts';
import { gate } from './gate.ts';
import { manifests } from './manifests.ts';
import { mcp } from './mcp.ts';
import { notify } from './notify.ts';
import { pause } from './pause.ts';
import { quorum } from './quorum.ts';
import { reject } from './reject.ts';
import { report } from './report.ts';
import { resume } from './resume.ts';
import { scan } from './scan.ts';
import { setup } from './setup.ts';
import { simulate } from './simulate.ts';
import { status } from './status.ts';
import { ui } from './ui.ts';
import { verify } from './verify.ts';
import { version } from './version.ts';
import { watch } from './watch.ts';
import { why } from './why.ts';

/** Every subcommand, in the order of the help. */
export const commands: readonly Subcommand[] = [
  scan,
  watch,
  why,
  explain,
  caseFile,
  fix,
  status,
  report,
  gate,
  ui,
  mcp,
  quorum,
  diff,
  approve,
  reject,
  pause,
  resume,
  setup,
  doctor,
  notify,
  verify,
  manifests,
  simulate,
  backtest,
  analyze,
  demo,
  completion,
  version,
];
