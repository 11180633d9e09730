using Akka.Event;
using Raft.Actors.Dispatch;

namespace Raft.Tests.Dispatch;

public sealed class EarlyCompilationTests
{
    [Fact]
    public void It_compiles_all_that_it_names()
    {
        var log = new RefusalCounter();

        Assert.InRange(EarlyCompilation.Compile(log), 5_000, 50_000);
        Assert.Equal(0, log.Refusals);
    }

    private sealed class RefusalCounter() : LoggingAdapterBase(DefaultLogMessageFormatter.Instance)
    {
        public int Refusals { get; private set; }

        public override bool IsDebugEnabled => true;

        public override bool IsInfoEnabled => true;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => Refusals++;
    }
}
