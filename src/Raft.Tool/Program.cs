using Raft.Commands;
using Raft.Commands.Settings;

var commands = new CommandSet(
    "Administers Raft groups in Raft.Host, or in an application that calls MapRaft.", ServerConfiguration.Variables());
return await commands.RunAsync(args, Console.Out, Console.Error);
