import { readFileSync } from "node:fs";
import ExcelJS from "exceljs";
import { orders } from "../sample.js";

export default async function write() {
  const workbook = new ExcelJS.Workbook();
  const sheet = workbook.addWorksheet("Orders");
  sheet.columns = ["id", "customer", "item", "total"].map((key) => ({ key, header: key }));
  sheet.addRows(orders(5000));
  const file = `${process.env.TMPDIR ?? "/tmp"}/orders.xlsx`;
  await workbook.xlsx.writeFile(file);
  return readFileSync(file);
}
