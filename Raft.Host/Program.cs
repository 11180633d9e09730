using Raft.Host.CommandLine;

return await HostProgram.RunAsync(args, HostProgram.Variables(), Console.Out, Console.Error);
