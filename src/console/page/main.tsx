// SPDX-License-Identifier: Apache-2.0
import { render } from 'preact';

render(<h1>Homeostat</h1>, document.body);
