import * as XLSX from "xlsx";

export default async (input) => JSON.stringify(XLSX.utils.sheet_to_json(XLSX.read(await input("orders.xlsx")).Sheets.Orders));
