// One local server:     dotnet run -- --environment Development
// One of three servers: dotnet run -- --Raft:ServerId n1 --Raft:Servers n1@127.0.0.1:4161,n2@… --urls http://127.0.0.1:5161
Market.MarketApplication.Build(args).Run();
