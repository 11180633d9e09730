using System.Diagnostics;
using System.Reflection;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// Runs this assembly as a child process that a test can kill. The child exits when its standard input closes, so a killed
/// test run leaves no orphans.
/// </summary>
public sealed class ChildProcess : IDisposable
{
    private readonly Process _process;

    private ChildProcess(Process process) => _process = process;

    public int Id => _process.Id;

    /// <summary>The entry point of the test assembly when it runs as a child process.</summary>
    public static int Main(string[] arguments)
    {
        if (arguments is ["member", "--config", var file])
        {
            return Processes.Members.ClusterMember.RunAsync(file).GetAwaiter().GetResult();
        }

        if (arguments is [['s', 'h', 'o', 'p', var release], "--config", var settings])
        {
            return Processes.Shop.ShopServer.RunAsync(release - '0', settings).GetAwaiter().GetResult();
        }

        if (arguments is ["application", "--config", var configuration])
        {
            return Processes.Applications.InvoiceApplication.RunAsync(configuration).GetAwaiter().GetResult();
        }

        if (arguments is ["accounts", "--config", var accounts])
        {
            return Processes.Applications.AccountApplication.RunAsync(accounts).GetAwaiter().GetResult();
        }

        if (arguments is ["cluster-member", "--config", var member])
        {
            return Processes.Applications.MemberApplication.RunAsync(member).GetAwaiter().GetResult();
        }

        if (arguments is ["hostless-application", "--config", var hostless])
        {
            return Processes.Applications.HostlessApplication.RunAsync(hostless).GetAwaiter().GetResult();
        }

        if (arguments is [Backups.StateOnDiskBackupTests.Command, "--config", var visits])
        {
            return Backups.StateOnDiskBackupTests.RunApplication(visits);
        }

        if (arguments is ["bank", "--config", var branch])
        {
            return Processes.BankTests.RunBranch(branch);
        }

        if (arguments is [Processes.KeyedPaymentTests.Command, "--config", var payments])
        {
            return Processes.KeyedPaymentTests.RunApplication(payments);
        }

        if (arguments is ["market", ..])
        {
            Market.MarketApplication.Build([]).Run();
            return 0;
        }

        if (arguments is ["depot", ..])
        {
            DepotSample.DepotApplication.Build(Microsoft.AspNetCore.Builder.WebApplication.CreateSlimBuilder()).Run();
            return 0;
        }

        if (arguments is [Backups.DisasterDrillTests.Command, ..])
        {
            return Backups.DisasterDrillTests.RunServer();
        }

        if (arguments is [Processes.ClusterPowerLossTests.Command, ..])
        {
            return Processes.ClusterPowerLossTests.RunServer();
        }

        if (arguments is not ["hold-storage", var provider, var directory, var connectionString, var group, var server])
        {
            Console.Error.WriteLine("This is a test assembly; run it with: dotnet test");
            return 2;
        }

        using var storage = RaftStorage.Open(
            new RaftStorageSettings
            {
                Provider = Enum.Parse<StorageProvider>(provider),
                Directory = directory,
                ConnectionString = connectionString,
            },
            new ServerId(server),
            group);
        Console.WriteLine("open");
        _ = Console.In.ReadToEnd();
        return 0;
    }

    /// <summary>Starts a process that opens a server's storage, and returns once the storage is open.</summary>
    internal static ChildProcess HoldStorage(RaftStorageSettings settings, string group, string server)
    {
        var child = Start(
            "hold-storage", settings.Provider.ToString(), settings.Directory, settings.ConnectionString, group, server);
        if (child._process.StandardOutput.ReadLine() != "open")
        {
            var error = child._process.StandardError.ReadToEnd();
            child.Dispose();
            throw new InvalidOperationException("The child process did not open the storage: " + error);
        }

        return child;
    }

    /// <summary>Kills the process, like <c>kill -9</c>, and waits for it to exit.</summary>
    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process.Dispose();
    }

    private static ChildProcess Start(params string[] arguments)
    {
        var start = new ProcessStartInfo(
            Environment.ProcessPath is { } host && Path.GetFileNameWithoutExtension(host) == "dotnet" ? host : "dotnet")
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.ArgumentList.Add(Assembly.GetExecutingAssembly().Location);
        foreach (var argument in arguments)
        {
            start.ArgumentList.Add(argument);
        }

        return new ChildProcess(Process.Start(start)!);
    }
}
