import { byType, workflow } from "parley";
import { checkout } from "./checkout";
import { receipt } from "./receipt";
import { ship } from "./ship";

const daily = workflow(async (w, days: number) => {
  for (let day = 0; day < days; day++) await w.sleep("a day", 86_400_000);
  return days;
});

export default byType({ checkout, receipt, ship, daily });
