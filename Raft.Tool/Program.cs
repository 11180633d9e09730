using Raft.Host.CommandLine;

return await RaftControl.RunAsync(args, Console.Out, Console.Error);
