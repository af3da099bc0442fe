// What axe finds on a page, and whether the page fits its screen.
import assert from "node:assert/strict";
import axe from "axe-core";

export const LOOKS = {
  light: { colorScheme: "light" },
  dark: { colorScheme: "dark" },
  narrow: { viewport: { width: 375, height: 740 } },
};

// Returns a line for each finding. Leaves a picture if PICTURES names a directory.
export async function inspect(page, name) {
  await page.locator("main[aria-busy]").waitFor({ state: "detached" }); // It is pale meanwhile.
  if (process.env.PICTURES) {
    const fullPage = !(await page.getByRole("dialog").count());
    await page.screenshot({
      path: `${process.env.PICTURES}/${name}.png`,
      fullPage,
      caret: "initial",
    });
  }
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  const found = await page.evaluate(async () => {
    // Colours are all that the dark theme changes.
    const runOnly = matchMedia("(prefers-color-scheme: dark)").matches
      ? ["color-contrast", "link-in-text-block"]
      : undefined;
    const { violations } = await axe.run({ resultTypes: ["violations"], preload: false, runOnly });
    const lines = violations.map(
      ({ id, nodes }) => `${id}: ${nodes[0].html.slice(0, 200)} ${nodes[0].failureSummary}`,
    );
    return document.documentElement.scrollWidth > innerWidth
      ? [...lines, "wider than the screen"]
      : lines;
  });
  return found.map((line) => `${name}: ${line}`);
}

// Fails unless the page, as it is now, is without findings in each look.
export async function inspectInAllLooks(page, name) {
  const wide = page.viewportSize();
  const found = [];
  for (const [look, { colorScheme = "light", viewport = wide }] of Object.entries(LOOKS)) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(viewport);
    found.push(...(await inspect(page, `${name}-${look}`)));
  }
  await page.setViewportSize(wide);
  assert.deepEqual(found, []);
}
