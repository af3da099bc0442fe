// The Chromium on PATH.
import { execFileSync } from "node:child_process";
import { chromium } from "playwright-core";

const executablePath =
  `${execFileSync("sh", ["-c", "command -v chromium || { echo 'no chromium: tools/setup browser' >&2; exit 1; }"])}`.trim();
// The address bar's popups would take two more processes for each test.
const args = [
  "--disable-gpu",
  "--disable-software-rasterizer",
  "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,PaintHolding,Translate",
];

export const launch = () => chromium.launch({ executablePath, args });
