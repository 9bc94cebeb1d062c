// Builds the assets that the server embeds. With --check it only verifies that they are current.
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { build } from "esbuild";

const MAX_COMPRESSED_BYTES = 300_000;
const here = dirname(fileURLToPath(import.meta.url));
const assets = join(here, "../crates/server/admin/assets/console");

/** The licence of each package that has code in the bundle, in the form of the distribution's notices. */
function licences(inputs) {
  const folders = inputs.map((file) => /^node_modules\/(@[^/]+\/)?[^/]+/.exec(file)?.[0]).filter(Boolean);
  const rule = "-".repeat(78);
  const notices = [...new Set(folders)].sort().map((folder) => {
    const read = (file) => readFileSync(join(here, folder, file), "utf8").replaceAll("\r", "");
    const { name, version, license } = JSON.parse(read("package.json"));
    return `\n${rule}\n${name} ${version} (web console): ${license}\n${rule}\n\n${read("LICENSE").trim()}\n`;
  });
  return notices.join("");
}

const { outputFiles, metafile } = await build({
  absWorkingDir: here,
  entryPoints: [
    { in: "src/main.tsx", out: "app" },
    { in: "src/code-editor/main.ts", out: "editor" },
    { in: "src/styles/index.css", out: "app" },
  ],
  outdir: assets,
  bundle: true,
  minify: true,
  format: "esm",
  charset: "utf8",
  target: ["chrome123", "firefox120", "safari17.5"],
  banner: { js: "// Built from console/ by `npm run build`. Licences of its libraries: LICENSES.txt." },
  metafile: true,
  write: false,
});

const files = new Map(outputFiles.map((file) => [basename(file.path), Buffer.from(file.contents)]));
for (const name of readdirSync(join(here, "static"))) {
  files.set(name, readFileSync(join(here, "static", name)));
}
const compressed = [...files.values()].reduce((sum, bytes) => sum + gzipSync(bytes).length, 0);
files.set("LICENSES.txt", Buffer.from(licences(Object.keys(metafile.inputs))));

console.log(`console: ${compressed} bytes of compressed assets`);
if (compressed > MAX_COMPRESSED_BYTES) {
  console.error(`console: that is above the limit of ${MAX_COMPRESSED_BYTES} bytes`);
  process.exitCode = 1;
}
for (const [name, bytes] of files) {
  const path = join(assets, name);
  if (existsSync(path) && readFileSync(path).equals(bytes)) continue;
  if (process.argv.includes("--check")) {
    console.error(`console: ${path} is outdated; run \`npm run build\` in console/ and commit the result`);
    process.exitCode = 1;
  } else {
    mkdirSync(assets, { recursive: true });
    writeFileSync(path, bytes);
  }
}
