// One local server: dotnet run -- --environment Development
DepotSample.DepotApplication.Build(WebApplication.CreateBuilder(args)).Run();
