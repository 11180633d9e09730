using Raft.Host.CommandLine;

var commands = new CommandSet("Administers Raft groups that run in Raft.Host.", HostProgram.Variables());
return await commands.RunAsync(args, Console.Out, Console.Error);
