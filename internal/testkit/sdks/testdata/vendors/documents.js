// Packages that parse and produce text and files.
import * as cheerio from "cheerio";
import Handlebars from "handlebars";
import Joi from "joi";
import JSZip from "jszip";
import _ from "lodash";
import { marked } from "marked";
import Papa from "papaparse";
import { PDFDocument } from "pdf-lib";
import { v4, v5, v7, version } from "uuid";
import YAML from "yaml";

export const cheerioPage = () => cheerio.load("<ul><li>a &amp; b<li class=x>Grüße</ul>")("li").toArray().map((item) => item.children[0].data);
export const handlebars = () => Handlebars.compile("{{#each items}}{{@index}}: {{this}} {{/each}}")({ items: ["<a>", "é"] });
export const joi = () => [Joi.string().domain().validate("shop.notatld"), Joi.string().email().validate("a@example.com"), Joi.binary().max(3).validate("éé")].map(({ error }) => error?.message);
export const lodash = () => [_.groupBy([1.2, 1.5, 2], Math.floor), _.cloneDeep({ a: new Date(0) }), _.template("<%= a %>")({ a: _.startCase("grüße aus") })];
export const markdown = () => marked.parse("# Grüße\n\n| a |\n|---|\n| *b* |");
export const papaparse = () => [Papa.parse('a;b\n1;"x\ny"', { header: true, dynamicTyping: true }).data, Papa.unparse([{ a: 'é"', b: 2 }])];
export const uuid = () => [version(v4()), version(v7()), v5("shop", v5.DNS)];
export const yaml = () => YAML.stringify(YAML.parse("a: &x [1, é]\nb: *x\nc: 2026-03-08"));

export async function jszip() {
  const file = await new JSZip().file("é.txt", "Grüße".repeat(9), { date: new Date(1e12) }).generateAsync({ type: "uint8array", compression: "DEFLATE" });
  return [file.length, await (await JSZip.loadAsync(file)).file("é.txt").async("string")];
}

export async function pdf() {
  const document = await PDFDocument.create({ updateMetadata: false });
  document.addPage().drawText("Grüße");
  const file = await document.save();
  return [file.length, (await PDFDocument.load(file)).getPageCount()];
}
