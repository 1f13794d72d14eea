// SPDX-License-Identifier: Apache-2.0
import { ensureBinaries } from '../../test/rig/toolchain/ensure-binaries.ts';
import { run } from './run.ts';

/**
 * Has Syft list what is in an image or a folder, as SPDX 2.3 in JSON.
 * @param source `oci-archive:FILE` or `dir:FOLDER`
 */
export const writeSbom = async (
  source: string,
  name: string,
  version: string,
  file: string,
): Promise<void> => {
  const { syft } = await ensureBinaries(['syft']);
  await run(
    syft,
    [
      'scan',
      source,
      '--source-name',
      name,
      '--source-version',
      version,
      // For a folder Syft would read lock files, which say what could be installed.
      '--override-default-catalogers',
      'image',
      '--output',
      `spdx-json@2.3=${file}`,
    ],
    { env: { SYFT_CHECK_FOR_APP_UPDATE: 'false' } },
  );
};
